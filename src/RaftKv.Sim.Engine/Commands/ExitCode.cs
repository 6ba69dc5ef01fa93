namespace RaftKv.Sim.Commands;

/// <summary>The exit codes of the program.</summary>
internal static class ExitCode
{
    public const int Good = 0;
    public const int Violation = 1;
    public const int WrongUsage = 2;
    public const int Undecided = 3;
}
