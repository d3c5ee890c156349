/** Applications that run on a site, and what they notice of an operation. */
import type { Json } from '../replication/harness/js-client.ts';
import { applications } from './applications.ts';
import type { Place, Site } from './site.ts';
import { type Figures, Tally } from './tally.ts';

export type ApplicationName = `${keyof typeof applications}-${Place}`;

/** Those that nats-server can serve too. Go comes first, because compiling it stops this process. */
export const portable: readonly ApplicationName[] = [
  'go-cluster',
  'go-leaf',
  'go-gateway',
  'javascript-cluster',
  'javascript-leaf',
  'javascript-gateway',
  'mqtt-cluster',
  'mqtt-leaf',
  'mqtt-gateway',
  'plain-cluster',
  'source-cluster',
];

/** A JavaScript worker whose pull was lost takes up to 45 s to notice. */
const resumeMsMax = 50_000;

export class Workload {
  private readonly site: Site;
  private readonly tallies = new Map<ApplicationName, Tally>();

  private constructor(site: Site) {
    this.site = site;
  }

  /** Resolves when all applications receive jobs. */
  static async start(site: Site, names: readonly ApplicationName[]): Promise<Workload> {
    const workload = new Workload(site);
    for (const name of names) {
      const [kind, place] = name.split('-') as [keyof typeof applications, Place];
      const [tally, door] = [new Tally(), site.doors[place]!];
      workload.tallies.set(name, tally);
      await applications[kind]({
        name,
        t: site.beforeStop,
        door,
        tally,
        admin: site.client,
      }).catch((cause: unknown) => {
        throw new Error(`${name} does not start:\n${door.log().slice(-2000)}`, {
          cause,
        });
      });
      await site.cluster.until(`a job of ${name}`, () => tally.lastReceived > 0);
    }
    await workload.measure(() => Promise.resolve());
    return workload;
  }

  /** Includes the time until all workers have resumed, and all that they had got is acknowledged. */
  async measure(operation: (site: Site) => Promise<void>): Promise<Map<ApplicationName, Figures>> {
    const { site } = this;
    await operation(site);
    const marks = [...this.tallies].map(([name, tally]) => ({ name, tally, sent: tally.lastSent }));
    // The job after the last one that was sent may still fail.
    const haveResumed = (): boolean =>
      marks.every(({ tally, sent }) => tally.lastReceived > sent + 1);
    // A worker that stands still shows in the figures.
    await site.cluster.until('all workers', haveResumed, resumeMsMax).catch(() => {});
    if (haveResumed())
      for (const stream of (await site.client.api('STREAM.NAMES')).streams)
        await this.acknowledged(stream);
    return new Map(marks.map(({ name, tally, sent }) => [name, tally.take(sent)]));
  }

  private async acknowledged(stream: string): Promise<void> {
    const { cluster, client } = this.site;
    const wanted = new Map<string, number>();
    const isDone = ({ name, delivered, ack_floor, num_ack_pending }: Json): boolean => {
      if (!wanted.has(name)) wanted.set(name, delivered.stream_seq);
      return num_ack_pending === 0 || ack_floor.stream_seq >= wanted.get(name)!;
    };
    await cluster.until(`the acknowledgements of ${stream}`, async () => {
      const { consumers } = (await client.tryApi(`CONSUMER.LIST.${stream}`)) ?? {};
      return consumers?.map(isDone).every(Boolean);
    });
  }
}
