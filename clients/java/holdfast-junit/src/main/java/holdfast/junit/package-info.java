/** Runs a real Holdfast cluster for JUnit tests. Start with {@link holdfast.junit.HoldfastTest}. */
package holdfast.junit;
