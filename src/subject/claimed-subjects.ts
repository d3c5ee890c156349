/**
 * The subjects that the streams of an account listen on. It finds an overlap without looking at every stream. A tree of the
 * first tokens narrows the candidates, and `subjectsCollide` decides. Where the tree narrows too little, or many filters
 * are asked for, they are compared with all claims in one pass.
 */
import { anyCollide } from './any-collide.ts';
import { subjectsCollide } from './match.ts';

/** Deeper tokens get no nodes, so a very long subject costs no more than a short one. */
const depthMax = 8;
/** A search of the tree is given up before it costs as much as a pass over all claims. */
const stepsPerClaim = 1 / 4;
const stepsMin = 64;

class Node {
  children: Map<string, Node> | undefined;
  /** The filters that end here, by their owner. */
  claims: Map<string, string[]> | undefined;
}

const pathOf = (filter: string): string[] => filter.split('.', depthMax);

export class ClaimedSubjects {
  private readonly root = new Node();
  private readonly byOwner = new Map<string, readonly string[]>();
  private count = 0;

  /** Replaces what the owner has claimed. */
  set(owner: string, filters: readonly string[] = []): void {
    const before = this.byOwner.get(owner) ?? [];
    for (const filter of before) release(this.root, pathOf(filter), owner);
    this.count += filters.length - before.length;
    if (filters.length === 0) this.byOwner.delete(owner);
    else this.byOwner.set(owner, filters);
    for (const filter of filters) {
      let node = this.root;
      for (const token of pathOf(filter)) {
        const children = (node.children ??= new Map<string, Node>());
        node = children.get(token) ?? new Node();
        children.set(token, node);
      }
      const claims = (node.claims ??= new Map<string, string[]>());
      if (claims.get(owner)?.push(filter) === undefined) claims.set(owner, [filter]);
    }
  }

  /** Is there a subject that matches both one of `filters` and a claim of another owner than `except`? */
  collides(filters: readonly string[], except: string | undefined): boolean {
    const search = new Search(except, stepsMin + this.count * stepsPerClaim);
    for (const filter of filters) {
      if (search.finds(this.root, filter)) return true;
      if (search.stepsLeft < 0) return anyCollide(filters, this.claimsBut(except));
    }
    return false;
  }

  private claimsBut(except: string | undefined): string[] {
    const claims: string[] = [];
    for (const [owner, filters] of this.byOwner)
      if (owner !== except) for (const filter of filters) claims.push(filter);
    return claims;
  }
}

/** Looks for overlaps in the tree. When it has run out of steps, it may have missed one. */
class Search {
  stepsLeft: number;
  private readonly except: string | undefined;

  constructor(except: string | undefined, steps: number) {
    this.except = except;
    this.stepsLeft = steps;
  }

  finds(root: Node, filter: string): boolean {
    const path = pathOf(filter);
    const tailAt = path.indexOf('>');
    const visit = ({ claims, children }: Node, depth: number): boolean => {
      if (--this.stepsLeft < 0) return false;
      for (const [owner, filters] of claims ?? []) {
        if (owner === this.except) continue;
        this.stepsLeft -= filters.length;
        if (this.stepsLeft < 0) return false;
        if (filters.some((one) => subjectsCollide(filter, one))) return true;
      }
      if (children === undefined) return false;
      const token = path[depth];
      const next =
        token === '*' || (tailAt >= 0 && depth >= tailAt)
          ? children.values()
          : [token, '*', '>'].flatMap((key) => (key !== undefined && children.get(key)) || []);
      for (const child of next) if (visit(child, depth + 1)) return true;
      return false;
    };
    return visit(root, 0);
  }
}

/** Returns whether the node is empty now. */
function release(node: Node, [token, ...rest]: readonly string[], owner: string): boolean {
  if (token === undefined) node.claims?.delete(owner);
  else {
    const child = node.children?.get(token);
    if (child !== undefined && release(child, rest, owner)) node.children?.delete(token);
  }
  return !node.claims?.size && !node.children?.size;
}
