# Eddy and Python: podman build -t eddy . && podman run --rm -v "$PWD:/work" eddy test -w echo --bin ./node.py
FROM docker.io/library/rust:1-slim-trixie AS build
WORKDIR /glomers
COPY . .
RUN cargo build --profile dist --locked -p eddy

FROM docker.io/library/python:3-slim-trixie
COPY --from=build /glomers/target/dist/eddy /usr/local/bin/
WORKDIR /work
ENTRYPOINT ["eddy"]
