namespace RaftKv.Server;

/// <summary>A damaged node knows no other member that could repair it.</summary>
internal sealed class LoneMemberException() : IOException("no other member is known");
