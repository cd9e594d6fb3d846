import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "./free-port.ts";
import { startNeighbour } from "./neighbour.ts";
import { programFolder } from "./programs.ts";
import { TempDirectory } from "./temp-directory.ts";
import { until } from "./until.ts";

const program = join(programFolder("seaweedfs"), "bin/weed");

/** False where the set-up could not install SeaweedFS. */
export const hasSeaweedfs: boolean = existsSync(program);

/** An S3 server with the empty bucket `backups`. It checks the signature of every request. */
export interface S3Server extends AsyncDisposable {
  readonly options: {
    readonly endpoint: string;
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
  };
}

/** Starts SeaweedFS on the loopback address, without telemetry. */
export async function startSeaweedfs(): Promise<S3Server> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await TempDirectory.create());
  const [accessKey, secretKey] = ["test-key", "test-secret"];
  const identities = [{ name: "mon", credentials: [{ accessKey, secretKey }], actions: ["Admin"] }];
  await writeFile(join(path, "s3.json"), JSON.stringify({ identities }));
  const portFlags = [
    "filer.port",
    "filer.port.grpc",
    "master.port",
    "master.port.grpc",
    "volume.port",
    "volume.port.grpc",
    "s3.port.grpc",
  ];
  const ports = await freePorts(portFlags.length);
  const flags = [
    ...[
      "-ip=127.0.0.1",
      "-ip.bind=127.0.0.1",
      "-master.telemetry=false",
      "-master.peers=none",
      `-dir=${path}`,
    ],
    ...[
      "-master.volumeSizeLimitMB=64",
      "-volume.max=32",
      "-volume.minFreeSpace=0",
      "-filer.localSocket=filer.sock",
    ],
    ...["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock"],
    ...portFlags.map((flag, i) => `-${flag}=${ports[i]}`),
  ];
  const { port } = stack.use(
    await startNeighbour((free) => [program, "server", ...flags, `-s3.port=${free}`], {
      cwd: path,
      env: { TMPDIR: path },
    }),
  );
  // Storing a file through the filer creates the bucket, and shows that a volume accepts writes.
  const probe = `http://127.0.0.1:${ports[0]}/buckets/backups/probe`;
  await until("SeaweedFS to store a file", () =>
    fetch(probe, { method: "PUT", body: "x" }).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  await fetch(probe, { method: "DELETE" });
  const kept = stack.move();
  return {
    options: { endpoint: `http://127.0.0.1:${port}`, accessKeyId: accessKey, secretAccessKey: secretKey },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
