# An image with nothing but the program. Build the binaries first:
#
#     scripts/dist && docker build --tag rumormill:0.1.3 .
#
# Sweeps with a protocol in Python need its interpreter too:
#
#     docker build --tag rumormill:0.1.3-python --build-arg BASE=python:3.13-slim .
ARG BASE=scratch
FROM ${BASE}
ARG PROCESSOR=x86_64
COPY dist/rumormill-linux-${PROCESSOR} /rumormill
COPY --chown=65532:65532 dist/data /data
USER 65532:65532
# The user has no home directory.
ENV RUMORMILL_DATA_DIR=/data
EXPOSE 8080 9080
ENTRYPOINT ["/rumormill"]
