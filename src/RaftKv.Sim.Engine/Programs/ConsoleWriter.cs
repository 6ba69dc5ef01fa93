using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The <c>Console.Out</c> and <c>Console.Error</c> of all simulated programs. It writes to the console of the process
/// that uses it.
/// </summary>
internal sealed class ConsoleWriter : TextWriter
{
    public override Encoding Encoding => Encoding.UTF8;

    public override void Write(char value) => Write([value]);

    public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

    public override void Write(string? value) => Write(value.AsSpan());

    public override void WriteLine(string? value) => Write($"{value}\n");

    public override void Write(ReadOnlySpan<char> buffer)
    {
        using (HookTable.Leave())
            ProgramProcess.Current.Console.Write(buffer);
    }
}
