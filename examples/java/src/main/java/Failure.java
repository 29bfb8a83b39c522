/** Ends the program with a message. */
final class Failure extends Exception {
  Failure(String message) {
    super(message);
  }
}
