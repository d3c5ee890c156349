/** The expectations of newer-options.slow.test.ts are what nats-server does. */
process.env.CONFORMANCE_TARGET = 'nats-server';
await import('./newer-options.slow.test.ts');

export {};
