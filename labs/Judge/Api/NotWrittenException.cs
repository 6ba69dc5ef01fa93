using System.Runtime.CompilerServices;

namespace Labs;

/// <summary>Marks a method of the skeleton that is still to be written.</summary>
/// <param name="lab">The first lab that needs the method.</param>
/// <param name="method">The compiler fills this in.</param>
public sealed class NotWrittenException(int lab, [CallerMemberName] string method = "")
    : Exception($"{method} is not written yet. It is part of lab {lab}.");
