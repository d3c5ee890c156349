/** A bucket for the servers of a simulated cluster. */
import type { SimPlatform } from '../../src/platform/sim/sim.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { credentials } from './client.ts';
import { MockS3 } from './mock-s3.ts';
import { isBookkeeping, type Service, sendTo, simEndpoint, working } from './sim-s3.ts';

/** The lines of `jetstream`. `more` goes into the block, and may repeat a key. */
export const offloadBlock = (more = ''): string => `offload {
  endpoint: "${simEndpoint}", path_style: true, bucket: logs, prefix: prod
  access_key: "${credentials.accessKey}", secret_key: "${credentials.secretKey}"
  upload_after: "2s", sweep_interval: "5s", delete_after: "20s"
  ${more}
}`;

export class ClusterBucket {
  readonly s3 = new MockS3();
  service: Service = working;
  /** Takes the place of `service` for single servers. */
  readonly services = new Map<SimJsNode, Service>();
  /** Every request that was sent, as `n1 GET /logs/prod/…`. */
  requests: string[] = [];
  /** Those that read messages. The table at the end of an object has none. */
  downloads: string[] = [];
  private readonly platform: SimPlatform;

  constructor(platform: SimPlatform) {
    this.platform = platform;
  }

  /** Call it before the server starts. */
  serve(node: SimJsNode, s3 = this.s3): void {
    const { clock, time } = this.platform;
    const service: Service = (request, pass) => {
      this.requests.push(`${node.name} ${request.method} ${request.url}`);
      const size = s3.objects.get(request.url.replace('/logs/', ''))?.length;
      const isTable = request.headers.range?.endsWith(`-${size! - 1}`) ?? true;
      if (!isTable && !isBookkeeping(request.url)) this.downloads.push(this.requests.at(-1)!);
      return (this.services.get(node) ?? this.service)(request, pass);
    };
    const sleep = (ms: number) => new Promise<void>((resolve) => time.after(ms, resolve));
    node.hostName = node.name;
    node.http = { send: (request) => sendTo({ s3, service, clock, sleep }, request) };
  }

  forgetRequests(): void {
    this.requests = [];
    this.downloads = [];
  }

  /** The keys of the objects with messages. */
  get keys(): string[] {
    return [...this.s3.objects.keys()].filter((key) => !isBookkeeping(key)).sort();
  }
}
