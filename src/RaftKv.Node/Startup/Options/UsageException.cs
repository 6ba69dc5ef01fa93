namespace RaftKv.Node.Startup;

/// <summary>The user's input is invalid. The message has one line for each problem.</summary>
internal sealed class UsageException(IReadOnlyList<string> problems)
    : Exception(string.Join(Environment.NewLine, problems))
{
    public UsageException(string problem)
        : this([problem])
    {
    }
}
