export interface Servers {
  readonly pids: number[];
  stop(): Promise<void>;
}
export function startSetup(context: object, name: string, arm: object): Promise<Servers>;
