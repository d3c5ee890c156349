/**
 * What an interest stream owes its consumers, as its clients can know it. A consumer is owed a message that was sent after its
 * filters were confirmed, and that the stream has acknowledged. Filters stop to count as soon as somebody asks to drop them.
 */

export class ModelConsumer {
  readonly name: string;
  /** The filters that were asked for last. Undefined: its deletion was. */
  asked: readonly string[] | undefined = [];
  isConfirmed = false;
  /** A request has got no answer, and may yet arrive: only the same one may follow it. */
  hasOpenRequest = false;
  private promised: readonly string[] = [];
  /** Subjects by the ids of messages. */
  private readonly owed = new Map<number, string>();

  constructor(name: string) {
    this.name = name;
  }

  onAsked(filters: readonly string[] | undefined): void {
    this.asked = filters;
    this.isConfirmed = false;
    this.promised = this.promised.filter((subject) => filters?.includes(subject));
    for (const [id, subject] of this.owed)
      if (!this.promised.includes(subject)) this.owed.delete(id);
  }

  onConfirmed(): void {
    this.isConfirmed = true;
    this.promised = this.asked ?? [];
  }

  onSent(id: number, subject: string): void {
    if (this.promised.includes(subject)) this.owed.set(id, subject);
  }

  onDelivered(id: number): void {
    this.owed.delete(id);
  }

  missing(sequences: ReadonlyMap<number, number>): string[] {
    return [...this.owed]
      .filter(([id]) => sequences.has(id))
      .map(([id, subject]) => `${this.name} lacks ${sequences.get(id)} on ${subject}`);
  }
}

export class InterestModel {
  consumers: ModelConsumer[] = [];
  /** Of the messages that were acknowledged, by their ids. */
  readonly sequences = new Map<number, number>();
  private sent = 0;
  private named = 0;

  addConsumer(): ModelConsumer {
    const consumer = new ModelConsumer(`C${++this.named}`);
    this.consumers.push(consumer);
    return consumer;
  }

  /** Returns the id of the message. */
  onSent(subject: string): number {
    const id = ++this.sent;
    for (const consumer of this.consumers) consumer.onSent(id, subject);
    return id;
  }

  /** No request is on its way any more, and the last one of each consumer is confirmed. */
  onSettled(): void {
    this.consumers = this.consumers.filter(({ asked }) => asked !== undefined);
    for (const consumer of this.consumers) consumer.hasOpenRequest = false;
  }

  get missing(): string[] {
    return this.consumers.flatMap((consumer) => consumer.missing(this.sequences));
  }
}
