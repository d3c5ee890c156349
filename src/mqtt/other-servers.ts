import { joinHostPort } from '../base/go-url.ts';
import { connectionKinds } from '../connection/kinds.ts';
import { InternalClient } from '../deliver/internal-client.ts';
import type { MqttHost } from './mqtt-host.ts';

const question = '$SYS.MQTT.ADDRESS';
const anyHost = /^(?:0\.0\.0\.0|\[::\]):(\d+)$/;

/** Where MQTT 5 clients can go in lame duck mode. The servers of the cluster are asked in the system account. */
export class OtherServers {
  private readonly host: MqttHost;
  private readonly client: InternalClient;
  private readonly addresses: string[] = [];

  constructor(host: MqttHost) {
    this.host = host;
    this.client = new InternalClient(host.deliverer, host.systemAccount);
    if (host.options.cluster.port === 0) return;
    this.client.subscribe(question, (_subject, reply) => {
      const { advertise, host: name, port } = host.options.mqtt;
      if (reply !== '' && !host.lameDuck)
        this.client.publish(reply, Buffer.from(advertise || joinHostPort(name, port)));
    });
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
