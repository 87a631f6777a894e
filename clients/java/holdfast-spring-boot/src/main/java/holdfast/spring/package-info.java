/** A configured Holdfast client for Spring Boot, with locks for ShedLock and Spring Integration. */
package holdfast.spring;
