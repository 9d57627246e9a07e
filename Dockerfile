# An image with the program, its browser page and their licenses. Build those first:
#
#     scripts/dist && docker build --tag rumormill:0.1.4 .
#
# Add `--platform linux/arm64` for another processor. Sweeps with a protocol in Python need its interpreter too:
#
#     docker build --tag rumormill:0.1.4-python --build-arg BASE=python:3.13-slim .
ARG BASE=scratch
# x86_64 or aarch64, in place of `--platform`. Either one chooses both the binary and the image's label.
ARG PROCESSOR=""
FROM --platform=${PROCESSOR:+linux/}${PROCESSOR:-$TARGETPLATFORM} ${BASE}
ARG PROCESSOR
ARG TARGETARCH
COPY dist/image/rumormill-${PROCESSOR:-${TARGETARCH:-amd64}} /rumormill
COPY dist/web /web
COPY dist/licenses /licenses
COPY --chown=65532:65532 dist/data /data
COPY --chown=65532:65532 dist/data /tmp
USER 65532:65532
WORKDIR /data
# Wallets and the list of running nodes are kept in the home directory. Loopback can't be reached from outside a container, so the
# peer port is open on all addresses. RPC keeps its default.
ENV HOME=/data RUMORMILL_DATA_DIR=/data RUMORMILL_LISTEN=::
EXPOSE 8080 9080
ENTRYPOINT ["/rumormill"]
