using System.CommandLine;

namespace RaftKv.Node.Commands;

/// <summary>
/// A command that administers the cluster. If the cluster rejects it, the command has failed (exit code 1), because the
/// reason is the cluster's state. A rejected read or write was bad input (exit code 2).
/// </summary>
internal sealed class AdministrationCommand(string name, string description) : Command(name, description);
