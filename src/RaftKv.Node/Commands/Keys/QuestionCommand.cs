using System.CommandLine;

namespace RaftKv.Node.Commands;

/// <summary>A command whose exit code 1 is the store's answer "no". A failure must not look like that.</summary>
internal sealed class QuestionCommand(string name, string description) : Command(name, description);
