import { joinHostPort } from '../base/go-url.ts';
import { connectionKinds } from '../connection/kinds.ts';
import { InternalClient } from '../deliver/internal-client.ts';
import { sleep } from '../platform/waits.ts';
import type { MqttHost } from './mqtt-host.ts';

const question = '$SYS.MQTT.ADDRESS';
/** Who answers knows consumers with several filters. */
const formQuestion = '$SYS.MQTT.TNATSD.FORM';
/** Version 0.9.0 takes an empty answer for a server that gives messages of QoS 2 other ids. */
const form = Buffer.from('2');
const formAsking = { times: 10, pauseMs: 50 };
const anyHost = /^(?:0\.0\.0\.0|\[::\]):(\d+)$/;

/** What the other servers of the cluster are, and where clients can go in lame duck mode. They are asked in the system account. */
export class OtherServers {
  private readonly host: MqttHost;
  private readonly client: InternalClient;
  private readonly addresses: string[] = [];
  /** By the id of a server that was asked: whether it has answered. */
  private readonly answered = new Map<string, boolean>();

  constructor(host: MqttHost) {
    this.host = host;
    this.client = new InternalClient(host.deliverer, host.systemAccount);
    if (host.options.cluster.port === 0) return;
    this.client.subscribe(question, (_subject, reply) => {
      const { advertise, host: name, port } = host.options.mqtt;
      if (reply !== '' && !host.lameDuck)
        this.client.publish(reply, Buffer.from(advertise || joinHostPort(name, port)));
    });
    this.client.subscribe(formQuestion, (_subject, reply) => {
      if (reply.startsWith(formQuestion)) this.client.publish(reply, form);
    });
    this.client.subscribe(this.formReply, (_subject, _reply, _header, _payload, from) => {
      if (from?.kind === connectionKinds.route) this.answered.set(from.link!.remoteId, true);
    });
  }

  private get formReply(): string {
    return `${formQuestion}.${this.host.serverHash}`;
  }

  /** Does each store sessions as this one does? A new one gets a moment to say so. */
  async areAllAlike(): Promise<boolean> {
    const { host, answered } = this;
    const ids = host.peerIds;
    for (const id of answered.keys()) if (!ids.has(id)) answered.delete(id);
    for (let i = 0; i < formAsking.times; i++) {
      if ([...ids].every((id) => answered.get(id))) return true;
      this.client.publish(formQuestion, Buffer.alloc(0), { reply: this.formReply });
      if ([...ids].every((id) => answered.has(id))) return false;
      await sleep(host.timers, formAsking.pauseMs);
    }
    for (const id of ids) if (!answered.has(id)) answered.set(id, false);
    return [...ids].every((id) => answered.get(id));
  }

  ask(): void {
    const reply = `${question}.${this.host.serverHash}`;
    this.client.subscribe(reply, (_subject, _reply, _header, payload, from) => {
      const address = payload.toString('latin1');
      if (from?.kind !== connectionKinds.route || !/^[!-~]{1,300}$/.test(address)) return;
      this.addresses.push(
        address.replace(anyHost, (_, port: string) => joinHostPort(from.remoteHost, Number(port))),
      );
    });
    this.client.publish(question, Buffer.alloc(0), { reply });
  }

  /** Undefined: none has answered. */
  pick(): string | undefined {
    return this.addresses[this.host.random.below(this.addresses.length || 1)];
  }

  close(): void {
    this.client.close();
  }
}
