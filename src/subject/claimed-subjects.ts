/**
 * The subjects that the streams of an account listen on. It finds an overlap without looking at every stream. A tree of the
 * first tokens narrows the candidates, and `subjectsCollide` decides.
 */
import { subjectsCollide } from './match.ts';

/** Deeper tokens get no nodes, so a very long subject costs no more than a short one. */
const depthMax = 8;

class Node {
  children: Map<string, Node> | undefined;
  /** The filters that end here, by their owner. */
  claims: Map<string, string[]> | undefined;
}

const pathOf = (filter: string): string[] => filter.split('.', depthMax);

export class ClaimedSubjects {
  private readonly root = new Node();
  private readonly byOwner = new Map<string, readonly string[]>();

  /** Replaces what the owner has claimed. */
  set(owner: string, filters: readonly string[] = []): void {
    for (const filter of this.byOwner.get(owner) ?? []) release(this.root, pathOf(filter), owner);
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

  /** Is there a subject that matches both `filter` and a claim of another owner than `except`? */
  collides(filter: string, except: string | undefined): boolean {
    const path = pathOf(filter);
    const tailAt = path.indexOf('>');
    const visit = ({ claims, children }: Node, depth: number): boolean => {
      for (const [owner, filters] of claims ?? [])
        if (owner !== except && filters.some((one) => subjectsCollide(filter, one))) return true;
      if (children === undefined) return false;
      const token = path[depth];
      const next =
        token === '*' || (tailAt >= 0 && depth >= tailAt)
          ? children.values()
          : [token, '*', '>'].flatMap((key) => (key !== undefined && children.get(key)) || []);
      for (const child of next) if (visit(child, depth + 1)) return true;
      return false;
    };
    return visit(this.root, 0);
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
