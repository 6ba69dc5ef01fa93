namespace RaftKv.KeyValue;

/// <summary>An entry or a snapshot needs a newer version of the class than this program has.</summary>
internal sealed class ProgramTooOldException(string message) : IOException(message);
