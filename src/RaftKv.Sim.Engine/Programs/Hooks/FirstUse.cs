using System.Diagnostics;
using System.IO.Hashing;
using System.Reflection;
using System.Text;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The random numbers of the framework's static constructors. These run only in the first seed that uses their type. If
/// they drew from the host's stream, the program would get other numbers there than in a later seed.
/// </summary>
internal static class FirstUse
{
    private static readonly Dictionary<Type, IDecisions> _streams = [];

    /// <summary>Returns the stream of the static constructor that runs now; null: none runs.</summary>
    /// <remarks>Those of programs have another name after rewriting, and run in each process.</remarks>
    public static IDecisions? Entropy()
    {
        using var outside = HookTable.Leave();
        var type = new StackTrace(fNeedFileInfo: false).GetFrames().Select(frame => frame.GetMethod())
            .FirstOrDefault(method => method is ConstructorInfo { IsStatic: true })?.DeclaringType;
        if (type is null)
            return null;
        return _streams.GetValueOrDefault(type) ?? (_streams[type] =
            new Decisions(XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"{type}"))).Stream(Lanes.Entropy[0]));
    }
}
