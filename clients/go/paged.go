package holdfast

import "iter"

// paged yields the elements of successive pages, and stops after an error. The function next
// receives the last element so far, or the zero value for the first page.
func paged[E any](next func(last E) (page []E, more bool, err error)) iter.Seq2[E, error] {
	return func(yield func(E, error) bool) {
		var last, none E
		for {
			page, more, err := next(last)
			if err != nil {
				yield(none, err)
				return
			}
			for _, last = range page {
				if !yield(last, nil) {
					return
				}
			}
			if !more || len(page) == 0 {
				return
			}
		}
	}
}
