/** Which files of the simulated disk have open handles. */
import { SimDirectory, type SimNode } from './sim-directory.ts';

export class OpenNodes {
  private readonly handles = new Map<SimNode, number>();
  private readonly waiting = new Map<SimNode, () => void>();

  add(node: SimNode): void {
    this.handles.set(node, (this.handles.get(node) ?? 0) + 1);
  }

  remove(node: SimNode): void {
    const left = (this.handles.get(node) ?? 0) - 1;
    if (left > 0) this.handles.set(node, left);
    else this.handles.delete(node);
    if (left > 0) return;
    this.waiting.get(node)?.();
    this.waiting.delete(node);
  }

  /** Calls back when the file is closed; false when something waits for that already. */
  whenClosed(node: SimNode, callback: () => void): boolean {
    if (this.waiting.has(node)) return false;
    this.waiting.set(node, callback);
    return true;
  }

  /** Whether it goes when it is closed. */
  isLeaving(node: SimNode): boolean {
    return this.waiting.has(node);
  }

  clear(): void {
    this.handles.clear();
    this.waiting.clear();
  }

  /** Itself, or a file in it. */
  has(node: SimNode): boolean {
    if (this.handles.has(node)) return true;
    return node instanceof SimDirectory && [...node.entries.values()].some((one) => this.has(one));
  }
}
