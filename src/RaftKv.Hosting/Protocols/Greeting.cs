using System.Text;
using RaftKv.Wire;

namespace RaftKv.Hosting.Protocols;

/// <summary>
/// The first frame of a dialler. It names the node that it expects, too: if two addresses led to one process, that
/// process would count twice in a majority.
/// </summary>
internal sealed record Greeting(string From, string To)
{
    public const int MaxBytes = 1024;
    public const string RuleOfNames = "A name has 1 to 100 characters, and no control characters.";

    private const string Protocol = "RaftKv.INode 1";

    public static bool IsName(string name) => name.Length is > 0 and <= 100 && !name.Any(char.IsControl);

    /// <returns>Null if the frame is something else.</returns>
    public static Greeting? Read(in Frame frame) =>
        frame.Kind == FrameKind.Hello && Lines(frame) is [Protocol, var from, var to] && IsName(from) && IsName(to)
            ? new(from, to)
            : null;

    /// <summary>The frame with which a node says why it closes a connection after the greeting.</summary>
    public static OutgoingFrame Refusal(string reason) =>
        new(FrameKind.HelloReply, 0, Encoding.UTF8.GetBytes($"{Protocol}\n{reason}"));

    public static string ReadRefusal(in Frame frame) =>
        frame.Body.Length <= MaxBytes && Lines(frame) is [Protocol, var reason] && !reason.Any(char.IsControl)
            ? reason
            : "it speaks another protocol";

    public OutgoingFrame ToFrame() => new(FrameKind.Hello, 0, Encoding.UTF8.GetBytes($"{Protocol}\n{From}\n{To}"));

    private static string[] Lines(in Frame frame) => Encoding.UTF8.GetString(frame.Body).Split('\n');
}
