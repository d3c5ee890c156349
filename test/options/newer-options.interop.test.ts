/** The expectations of newer-options.test.ts are what nats-server does. */
process.env.CONFORMANCE_TARGET = 'nats-server';
await import('./newer-options.test.ts');

export {};
