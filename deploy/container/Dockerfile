# From the repository's folder: docker build --file deploy/container/Dockerfile --tag mon .
FROM node:24-bookworm-slim AS build
WORKDIR /source
COPY . .
# The commit that the programs report in their version: --build-arg SOURCE_COMMIT=$(git rev-parse HEAD)
ARG SOURCE_COMMIT
RUN node tools/run.mjs nx build @mon/mon
RUN deploy/container/assemble.sh /image

FROM node:24-bookworm-slim
COPY --from=build /image /
# A new volume inherits the owner of its mount point.
RUN install --directory --owner node --group node --mode 0700 /var/lib/mon /etc/mon
USER 1000:1000
ENV MON_DATA_DIR=/var/lib/mon
VOLUME /var/lib/mon
EXPOSE 7400 7401 7480
HEALTHCHECK --start-period=10m --interval=10s CMD ["node", "/opt/mon/healthy.mjs"]
CMD ["mon-broker"]
