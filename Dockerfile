# The image of both servers; `make image` builds it. BASE is any image with glibc, python3 (3.15 or later) and its venv.
ARG BASE=python:3.15-slim

# Runs on the builder's own architecture and fetches the wheels of the other one, so nothing is emulated.
FROM --platform=$BUILDPLATFORM $BASE AS build
ARG TARGETARCH
COPY . /build
RUN /build/release/install /opt/noderotation $TARGETARCH

# The platform is spelt out, or buildah 1.28 takes the base of the stage above.
FROM --platform=$TARGETPLATFORM $BASE
LABEL org.opencontainers.image.title="noderotation" \
      org.opencontainers.image.description="Rotates Karpenter nodes in maintenance windows, and provisions each new node first" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /opt/noderotation /opt/noderotation
ENV PATH=/opt/noderotation/bin:/usr/local/bin:/usr/bin:/bin PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1
# By default, glibc gives each thread its own heap, and each heap keeps the memory of its largest request.
ENV MALLOC_ARENA_MAX=1
USER 65532:65532
EXPOSE 8080 8443
CMD ["noderotation", "serve"]
