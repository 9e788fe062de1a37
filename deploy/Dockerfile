# Container image of a Zajil node:
#
#   docker build --file deploy/Dockerfile --tag zajil .
#
# This compiles Zajil. deploy/package sets PROGRAM=built instead, and passes a folder with the
# finished program as the build context.
ARG PROGRAM=compiled
ARG BASE=debian:bookworm-slim

FROM rust:1.100-bookworm AS compiled
WORKDIR /source
COPY . .
# For `zajil version`: --build-arg ZAJIL_COMMIT=$(git rev-parse --short=12 HEAD)
ARG ZAJIL_COMMIT
# The caches keep compiled crates between builds, so that only changed ones are compiled again.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/source/target \
    cargo build --profile dist --locked --package zajil-node \
    && strip -o /zajil target/dist/zajil \
    && python3 deploy/notices.py Cargo.lock >/licenses.txt

FROM scratch AS built
COPY zajil licenses.txt /

FROM ${PROGRAM} AS program

FROM ${BASE}
RUN useradd --uid 10001 --home-dir /var/lib/zajil zajil \
    && install --directory --owner zajil --group zajil --mode 700 /var/lib/zajil
COPY --from=program /zajil /usr/local/bin/zajil
COPY --from=program /licenses.txt /usr/share/doc/zajil/licenses.txt
# A number, because Kubernetes cannot tell from a name that the user is not root.
USER 10001
WORKDIR /var/lib/zajil
# Commands such as `zajil account create` find the node by this folder, too.
ENV ZAJIL__NODE__DATA_DIR=/var/lib/zajil/data
VOLUME /var/lib/zajil
EXPOSE 8080 8081
# Some platforms route nothing to an unhealthy container, but a STOP must arrive even while the
# database is down or the disk is full. Some also replace such a container, so the start period is
# long enough for an upgrade that waits for older nodes or converts data. A success ends it.
HEALTHCHECK --interval=10s --start-period=24h CMD ["zajil", "ready", "--callbacks"]
ENTRYPOINT ["zajil"]
CMD ["serve", "--listen", "0.0.0.0:8080", "--operations-listen", "0.0.0.0:8081"]
