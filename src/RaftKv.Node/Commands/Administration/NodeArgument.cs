using System.CommandLine;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Commands;

/// <summary>Arguments that identify a node.</summary>
internal static class NodeArgument
{
    public static Argument<int> Id(string description = "The node's id.") => new("ID")
    {
        Description = description,
        CustomParser = NumberOption.Parser("ID", 1, int.MaxValue),
    };

    public static Argument<HostPort> Address() => new("ADDRESS")
    {
        Description = "The node's address, HOST:PORT.",
        CustomParser = result =>
        {
            try
            {
                return HostPort.ParseRemote(result.Tokens.Single().Value);
            }
            catch (FormatException exception)
            {
                result.AddError($"ADDRESS: {exception.Message}");
                return default;
            }
        },
    };
}
