import type { Json } from '../../replication/harness/js-client.ts';

/** Gets the object, what runs the method itself (with other arguments, if any are given), and the arguments. */
type Around<T> = (self: T, original: (...others: unknown[]) => Json, ...args: Json[]) => unknown;

/** Methods of the server, private ones too, that are watched or spoiled for a while: the product has no switches. */
export class Patches {
  private readonly undos: (() => void)[] = [];

  around<T extends object>({ prototype }: { prototype: T }, name: string, around: Around<T>): void {
    const method: unknown = Reflect.get(prototype, name);
    if (typeof method !== 'function')
      throw new Error(`${prototype.constructor.name} has no method ${name}`);
    function patched(this: T, ...args: unknown[]): unknown {
      const original = (...others: unknown[]): unknown =>
        Reflect.apply(method as () => unknown, this, others.length > 0 ? others : args);
      return around(this, original, ...args);
    }
    this.assign<object>(prototype, { [name]: patched });
  }

  assign<T extends object>(target: T, values: Partial<T>): void {
    const before = Object.keys(values).map((key) => [key, Reflect.get(target, key)]);
    Object.assign(target, values);
    this.undos.push(() => Object.assign(target, Object.fromEntries(before)));
  }

  undo(): void {
    for (const undo of this.undos.splice(0).reverse()) undo();
  }
}
