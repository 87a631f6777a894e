// This file is only compiled. Kotlin cannot infer a type parameter that occurs only in `throws`, so
// a signature that suits Java can be unusable here.
package holdfast.example

import holdfast.client.Codec
import holdfast.client.Holdfast
import holdfast.client.WorkerBuilder

fun token(hf: Holdfast): Long = hf.lock("a").withLock { held -> held.token() }

fun show(hf: Holdfast) {
  hf.lock("a").withLock { println(it.token()) }
  hf.lock("a").acquire().use { it.checkHeld() }
}

fun workers(hf: Holdfast): List<WorkerBuilder> =
  listOf(
    hf.queue("q", Codec.text()).worker { println(it.value().length) }.concurrency(4),
    hf.job("j").worker { println(it.scheduledAt()) },
    hf.election("e").worker("me") { println(it.token()) },
  )
