/**
 * The servers of this cluster that do not check senders. Replicas are equal byte for byte, so whatever such a server stores as a
 * leader is stored here too, with any sender that a client has made up. While one of them is a member of JetStream, a server with
 * `sender_header` names no sender for stored messages.
 *
 * A server stays listed while it is down, because the messages that it has stored are still there.
 */

/** Servers without a name get a new one at every start. */
export const uncheckedServersMax = 1024;

export class UncheckedServers {
  /** Whether the server belongs to the meta group. Undefined if this server knows no meta group. */
  isMember: (serverName: string) => boolean | undefined = () => undefined;
  /** By name: whether the server has said that it has JetStream. */
  private readonly servers = new Map<string, boolean>();

  note(serverName: string, checksSenders: boolean, hasJetStream: boolean): void {
    const { servers } = this;
    if (checksSenders) {
      servers.delete(serverName);
      return;
    }
    servers.set(serverName, hasJetStream || servers.get(serverName) === true);
    if (servers.size <= uncheckedServersMax) return;
    const names = [...servers.keys()];
    servers.delete(names.find((name) => !this.canStore(name)) ?? names[0]!);
  }

  /** The names of those that can lead a stream. */
  get members(): string[] {
    return [...this.servers.keys()].filter((name) => this.canStore(name));
  }

  get hasMembers(): boolean {
    if (this.servers.size === 0) return false;
    for (const name of this.servers.keys()) if (this.canStore(name)) return true;
    return false;
  }

  private canStore(serverName: string): boolean {
    return this.isMember(serverName) ?? this.servers.get(serverName) === true;
  }
}
