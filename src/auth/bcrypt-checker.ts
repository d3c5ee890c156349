/**
 * Compares passwords with bcrypt hashes in a worker thread: one comparison takes from milliseconds
 * to seconds by design and must not hold up the event loop.
 *
 * One thread does one comparison at a time, and the others wait in a bounded queue (login-queue.ts). Clients that ask the
 * same question share one answer, and good answers are remembered for a while: a thousand clients of one user that
 * reconnect after a restart cost one comparison, and a client that timed out during its comparison gets in at its next try.
 * What is remembered is a digest under a key that only this process has, never a password.
 *
 * The thread starts with the first comparison.
 */

import { createHmac } from 'node:crypto';
import type { Random } from '../platform/clock.ts';
import type { WorkerLink, Workers } from '../platform/worker.ts';
import * as lateWorker from './bcrypt-source.ts';
import { LoginQueue, type WaitingLogin } from './login-queue.ts';
import { normalizeBcrypt } from './password.ts';

/** Compares a password with a bcrypt hash. A fake may answer at once. */
export interface PasswordChecker {
  /**
   * `isGone` tells that nobody waits for the answer any more, and `address` is where the login comes from. Undefined instead
   * of an answer: the password was not compared, mostly because too many are waiting.
   */
  compare(
    hash: string,
    password: string,
    isGone?: () => boolean,
    address?: string,
  ): Answer | Promise<Answer>;
  close(): void;
}

export type Answer = boolean | undefined;

/** Connections that may wait for an answer, those that share a question included. */
export const waitersMax = 16_384;
const rememberedMax = 65_536;

interface Waiter {
  readonly isGone: () => boolean;
  readonly answer: (answer: Answer) => void;
}

interface Question extends WaitingLogin {
  readonly key: string;
  readonly hash: string;
  readonly password: string;
  readonly waiters: Waiter[];
}

export class BcryptChecker implements PasswordChecker {
  private readonly workers: Workers;
  private readonly digestKey: Buffer;
  private readonly questions = new Map<string, Question>();
  private readonly queue = new LoginQueue<Question>();
  private readonly remembered = new Set<string>();
  private worker: WorkerLink | undefined;
  private current: Question | undefined;
  private waiting = 0;
  private closed = false;

  constructor(workers: Workers, random: Random) {
    this.workers = workers;
    this.digestKey = random.bytes(32);
    this.worker = undefined;
    this.current = undefined;
  }

  compare(
    hash: string,
    password: string,
    isGone = () => false,
    address = '',
  ): Answer | Promise<Answer> {
    const key = this.keyOf(hash, password);
    if (this.remembered.has(key)) return true;
    if (this.closed || this.waiting >= waitersMax) return undefined;
    const question = this.questions.get(key) ?? this.enqueue(key, hash, password, address);
    if (question === undefined) return undefined;
    this.waiting++;
    return new Promise((answer) => {
      question.waiters.push({ isGone, answer });
      this.askNext();
    });
  }

  /** Whoever still waits gets no answer. */
  close(): void {
    this.closed = true;
    this.worker?.terminate();
    this.worker = undefined;
    this.current?.drop();
    this.current = undefined;
    this.queue.dropAll();
  }

  private keyOf(hash: string, password: string): string {
    const digest = createHmac('sha256', this.digestKey);
    return digest.update(hash).update('\0').update(password, 'utf8').digest('base64');
  }

  private enqueue(
    key: string,
    hash: string,
    password: string,
    address: string,
  ): Question | undefined {
    const question: Question = {
      key,
      hash: normalizeBcrypt(hash),
      password,
      waiters: [],
      isGone: () => question.waiters.every((waiter) => waiter.isGone()),
      drop: () => this.finish(question, undefined),
    };
    if (!this.queue.add(address, question)) return undefined;
    this.questions.set(key, question);
    return question;
  }

  private askNext(): void {
    if (this.current) return;
    this.current = this.queue.next();
    if (this.current === undefined) return;
    this.worker ??= this.startWorker();
    this.worker.post({ hash: this.current.hash, password: this.current.password });
  }

  private startWorker(): WorkerLink {
    return this.workers.start(lateWorker.source, {
      onMessage: (message) => this.onAnswer(message === true),
      onExit: () => {
        this.worker = undefined;
        this.onAnswer(undefined);
      },
    });
  }

  private onAnswer(matches: Answer): void {
    const question = this.current;
    if (!question) return;
    this.current = undefined;
    if (matches) this.remember(question.key);
    this.finish(question, matches);
    this.askNext();
  }

  private finish(question: Question, matches: Answer): void {
    this.questions.delete(question.key);
    this.waiting -= question.waiters.length;
    for (const waiter of question.waiters) waiter.answer(matches);
  }

  private remember(key: string): void {
    if (this.remembered.size >= rememberedMax) {
      for (const oldest of this.remembered) {
        this.remembered.delete(oldest);
        break;
      }
    }
    this.remembered.add(key);
  }
}
