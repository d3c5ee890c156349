/**
 * Compares two lists of filters token by token, not each filter with each. A `*` meets all tokens of the other list in one step,
 * however many filters have it. The steps only narrow the candidates, and `subjectsCollide` decides.
 */
import { subjectsCollide } from './match.ts';

/** So many pairs are compared one by one. */
const pairsMax = 4;

/** A filter, and where its next token begins. */
interface Rest {
  readonly filter: string;
  readonly at: number;
}

/** Filters, sorted by their next token, which they have left behind. */
class Step {
  readonly ended: Rest[] = [];
  readonly tails: Rest[] = [];
  readonly stars: Rest[] = [];
  readonly literals: Rest[] = [];
  readonly byLiteral = new Map<string, Rest[]>();

  constructor(rests: readonly Rest[]) {
    for (const { filter, at } of rests) {
      const dot = filter.indexOf('.', at);
      const end = dot < 0 ? filter.length : dot;
      const token = filter.slice(at, end);
      const rest = { filter, at: end + 1 };
      if (at > filter.length) this.ended.push(rest);
      else if (token === '>') this.tails.push(rest);
      else if (token === '*') this.stars.push(rest);
      else {
        this.literals.push(rest);
        if (this.byLiteral.get(token)?.push(rest) === undefined) this.byLiteral.set(token, [rest]);
      }
    }
  }
}

const whole = (filter: string): Rest => ({ filter, at: 0 });

const anyPair = (left: readonly Rest[], right: readonly Rest[]): boolean =>
  left.some((a) => right.some((b) => subjectsCollide(a.filter, b.filter)));

const anyTwo = (list: readonly Rest[]): boolean =>
  list.some((a) => list.some((b) => a !== b && subjectsCollide(a.filter, b.filter)));

/** Of valid filters: is there a subject that matches one of each list? */
export function anyCollide(some: readonly string[], others: readonly string[]): boolean {
  return anyBetween(some.map(whole), others.map(whole));
}

/** Of valid filters: is there a subject that matches two of the filters? */
export function anyCollideWithin(filters: readonly string[]): boolean {
  const open = [filters.map(whole)];
  for (let list = open.pop(); list !== undefined; list = open.pop()) {
    if (list.length <= 1) continue;
    const { ended, tails, stars, literals, byLiteral } = new Step(list);
    if (anyTwo(ended) || anyTwo(tails) || anyPair(tails, stars) || anyPair(tails, literals))
      return true;
    if (anyBetween(stars, literals)) return true;
    open.push(stars);
    for (const alike of byLiteral.values()) open.push(alike);
  }
  return false;
}

function anyBetween(some: Rest[], others: Rest[]): boolean {
  const open: [Rest[], Rest[]][] = [[some, others]];
  for (let lists = open.pop(); lists !== undefined; lists = open.pop()) {
    const [left, right] = lists;
    if (left.length * right.length <= pairsMax) {
      if (anyPair(left, right)) return true;
      continue;
    }
    const a = new Step(left);
    const b = new Step(right);
    const goingOn = b.stars.concat(b.literals);
    if (anyPair(a.ended, b.ended) || anyPair(a.tails, b.tails.concat(goingOn))) return true;
    if (anyPair(b.tails, a.stars) || anyPair(b.tails, a.literals)) return true;
    open.push([a.stars, goingOn], [a.literals, b.stars]);
    for (const [token, rests] of a.byLiteral) {
      const alike = b.byLiteral.get(token);
      if (alike !== undefined) open.push([rests, alike]);
    }
  }
  return false;
}
