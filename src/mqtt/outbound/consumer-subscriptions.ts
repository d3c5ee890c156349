/** Hot: the subscriptions of a client that one consumer serves. Guarded by the bench rows of QoS 1. */

import { hasWildcard } from '../../subject/tokens.ts';
import type { Span } from '../wire/span.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import { SubjectPattern } from './subject-pattern.ts';

interface Entry {
  readonly subscription: MqttSubscription;
  readonly pattern: SubjectPattern;
  /** Messages up to this sequence are older than the subscription. */
  readonly since: number;
  /** The list of only its subscription. */
  readonly alone: readonly MqttSubscription[];
}

/** So many are compared one by one; further ones without wildcards are looked up. */
const comparedMax = 4;
const none: readonly MqttSubscription[] = [];

export class ConsumerSubscriptions {
  readonly name: string;
  readonly deliverSubject: string;
  size = 0;
  /** While this one holds back a message of the consumer, the later ones for all others wait behind it. */
  holder: MqttSubscription | undefined = undefined;
  private compared: Entry[] = [];
  private bySubject: Map<string, Entry[]> | undefined = undefined;

  constructor(name: string, deliverSubject: string) {
    this.name = name;
    this.deliverSubject = deliverSubject;
  }

  add(subscription: MqttSubscription, since: number): void {
    const { subject, pattern } = subscription.part;
    const entry = {
      subscription,
      pattern: new SubjectPattern(pattern),
      since,
      alone: [subscription],
    };
    if (++this.size <= comparedMax || hasWildcard(subject)) this.compared.push(entry);
    else
      (this.bySubject ??= new Map()).set(subject, [...(this.bySubject.get(subject) ?? []), entry]);
  }

  remove(subscription: MqttSubscription): void {
    const { subject } = subscription.part;
    const isOther = (entry: Entry): boolean => entry.subscription !== subscription;
    const others = this.bySubject?.get(subject)?.filter(isOther) ?? [];
    if (others.length === 0) this.bySubject?.delete(subject);
    else this.bySubject?.set(subject, others);
    this.compared = this.compared.filter(isOther);
    this.size--;
  }

  /** Those for which a stored message is, whatever the permissions say. */
  matching(subject: Span, sequence: number): readonly MqttSubscription[] {
    const found = collect(none, this.compared, subject, sequence);
    const named = this.bySubject?.get(subject.text());
    return named === undefined ? found : collect(found, named, subject, sequence);
  }
}

/** Makes no list for a single match. */
function collect(
  before: readonly MqttSubscription[],
  entries: readonly Entry[],
  subject: Span,
  sequence: number,
): readonly MqttSubscription[] {
  let first = before;
  let several: MqttSubscription[] | undefined;
  for (const { subscription, pattern, since, alone } of entries) {
    if (sequence <= since || !pattern.matches(subject) || !subscription.covers(subject)) continue;
    if (first.length === 0) first = alone;
    else (several ??= [...first]).push(subscription);
  }
  return several ?? first;
}
