/** Lets work begin in the order in which it was asked for: so many at once, or one alone. */
export class Turns {
  private readonly places: number;
  private free: number;
  private readonly waiting: { places: number; begin: () => void }[] = [];

  constructor(places: number) {
    this.places = places;
    this.free = places;
  }

  together<T>(work: () => Promise<T>): Promise<T> {
    return this.take(1, work);
  }

  alone<T>(work: () => Promise<T>): Promise<T> {
    return this.take(this.places, work);
  }

  private async take<T>(places: number, work: () => Promise<T>): Promise<T> {
    await new Promise<void>((begin) => {
      this.waiting.push({ places, begin });
      this.advance();
    });
    try {
      return await work();
    } finally {
      this.free += places;
      this.advance();
    }
  }

  private advance(): void {
    while (this.waiting[0] !== undefined && this.waiting[0].places <= this.free) {
      const { places, begin } = this.waiting.shift()!;
      this.free -= places;
      begin();
    }
  }
}
