# An image with the program, its browser page and their licenses, built from source:
#
#     docker build --tag rumormill:0.2.0 .
#
# Add `--platform linux/arm64` for another processor. Sweeps with a protocol in Python need its interpreter too:
#
#     docker build --tag rumormill:0.2.0-python --build-arg BASE=python:3.13-slim .
#
# To cross-build from source, Buildah 1.28 also needs `--build-arg BUILDPLATFORM=linux/amd64`.
# Docker's legacy builder can cross-build only from dist/, with `--build-arg PROCESSOR=aarch64`.
# Without git, pass the commit that `--version` should print as `--build-arg RUMORMILL_COMMIT=...`.
# The image takes 35 MB, and the first build takes about 36 minutes on two cores.
#
# scripts/dist copies this file to dist/ without the stage `build`, so that `docker build dist` compiles nothing.

ARG BASE=scratch
# x86_64 or aarch64, in place of `--platform`. Either one chooses both the binary and the image's label, except in the legacy builder.
ARG PROCESSOR=""
# The legacy builder doesn't set BUILDPLATFORM, TARGETPLATFORM or TARGETARCH, and refuses an empty platform. It reads `linux` as its own
# machine. Buildah 1.28 refuses that word, but doesn't see this default, and accepts an empty platform.
ARG NATIVE=linux

# This stage cross-compiles, so it needs no emulator. For scripts/dist, it ends at the next empty line.
FROM --platform=${BUILDPLATFORM:-$NATIVE} docker.io/library/rust:1.100-slim-bookworm AS build
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends git make musl python3
WORKDIR /source
# In a layer of its own, a change to the source doesn't compile it again.
COPY scripts/license-tool scripts/
RUN bash scripts/license-tool
COPY . .
ARG PROCESSOR
ARG TARGETARCH
ARG RUMORMILL_COMMIT
# Only the references of .git are here. With these directories, git can tell the commit from them. An unpacked ZIP file may have lost
# the modes of the scripts.
RUN mkdir -p .git/objects .git/refs \
    && chmod +x .ci/install scripts/* \
    && scripts/dist "${PROCESSOR:-${TARGETARCH:-$(uname -m)}}" \
    && rm -rf target

FROM --platform=${PROCESSOR:+linux/}${PROCESSOR:-${TARGETPLATFORM:-$NATIVE}} ${BASE}
ARG PROCESSOR
ARG TARGETARCH
COPY --from=build /source/dist/image/rumormill-${PROCESSOR:-${TARGETARCH:-native}} /rumormill
COPY --from=build /source/dist/bin /usr/local/bin
COPY --from=build /source/dist/web /web
COPY --from=build /source/dist/licenses /licenses
COPY --from=build --chown=65532:65532 /source/dist/data /data
COPY --from=build --chown=65532:65532 /source/dist/data /tmp
USER 65532:65532
WORKDIR /data
# Wallets and the list of running nodes are kept in the home directory. Loopback can't be reached from outside a container, so the
# peer port is open on all addresses. RPC keeps its default.
ENV HOME=/data RUMORMILL_DATA_DIR=/data RUMORMILL_LISTEN=::
# Docker passes on neither from the user's terminal, and without them the dashboard is in ASCII and 16 colors.
ENV LANG=C.UTF-8 TERM=xterm-256color
EXPOSE 8080 9080
ENTRYPOINT ["/rumormill"]
