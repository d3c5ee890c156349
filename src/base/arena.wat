;; The copies inside the arena (arena.ts). Addresses are absolute, and callers check the ranges.
;; After a change, run `node scripts/assemble-wasm.ts`.
(module
  (memory (export "m") 448 448) ;; `pages` in arena.ts

  ;; Copies 16 bytes at a time, and at least once. So it reads and writes up to 16 bytes past the
  ;; end (`arenaSlack`), which spares short copies a second loop.
  (func $copy (export "c") (param $to i32) (param $from i32) (param $length i32)
    (local $end i32)
    (local.set $end (i32.add (local.get $from) (local.get $length)))
    (loop $vectors
      (v128.store align=1 (local.get $to) (v128.load align=1 (local.get $from)))
      (local.set $to (i32.add (local.get $to) (i32.const 16)))
      (br_if $vectors
        (i32.lt_u (local.tee $from (i32.add (local.get $from) (i32.const 16))) (local.get $end)))))

  ;; Copies a WebSocket payload and xors each four bytes with $key. The next frame may follow at
  ;; once, so nothing past the end is touched: the steps shrink from 16 bytes to 4 and then to 1.
  (func $unmask (export "x") (param $to i32) (param $from i32) (param $length i32) (param $key i32)
    (local $end i32) (local $keys v128)
    (local.set $keys (i32x4.splat (local.get $key)))
    ;; At first $end is the end of the whole vectors.
    (local.set $end (i32.add (local.get $from) (i32.and (local.get $length) (i32.const -16))))
    (if (i32.lt_u (local.get $from) (local.get $end)) (then
      (loop $vectors
        (v128.store align=1 (local.get $to)
          (v128.xor (v128.load align=1 (local.get $from)) (local.get $keys)))
        (local.set $to (i32.add (local.get $to) (i32.const 16)))
        (br_if $vectors (i32.lt_u
          (local.tee $from (i32.add (local.get $from) (i32.const 16))) (local.get $end))))))
    (local.set $end (i32.add (local.get $end) (i32.and (local.get $length) (i32.const 15))))
    (block $done (loop $words
      (br_if $done (i32.lt_u (i32.sub (local.get $end) (local.get $from)) (i32.const 4)))
      (i32.store align=1 (local.get $to)
        (i32.xor (i32.load align=1 (local.get $from)) (local.get $key)))
      (local.set $to (i32.add (local.get $to) (i32.const 4)))
      (local.set $from (i32.add (local.get $from) (i32.const 4)))
      (br $words)))
    (block $done (loop $bytes
      (br_if $done (i32.ge_u (local.get $from) (local.get $end)))
      (i32.store8 (local.get $to) (i32.xor (i32.load8_u (local.get $from)) (local.get $key)))
      ;; The key's next byte becomes its lowest.
      (local.set $key (i32.rotr (local.get $key) (i32.const 8)))
      (local.set $to (i32.add (local.get $to) (i32.const 1)))
      (local.set $from (i32.add (local.get $from) (i32.const 1)))
      (br $bytes)))))
